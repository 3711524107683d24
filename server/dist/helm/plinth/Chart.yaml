apiVersion: v2
name: plinth
description: A cluster of Plinth, the drop-in replacement for etcd, that needs no operator
type: application
# Both versions follow "revision" in pom.xml. Helm needs them here, and VersionIT checks them.
version: 0.6.0
# The tag of the image.
appVersion: 3.7.4-plinth.0.6
kubeVersion: ">=1.27.0-0"
keywords: [etcd, key-value, raft]
