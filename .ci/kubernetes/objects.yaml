# Objects for decoding.py, of kinds and with fields that a new cluster lacks.
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: PersistentVolume, metadata: {name: a},
   spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], nfs: {server: nfs.example, path: /a}}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: a},
   spec: {storageClassName: "", accessModes: [ReadWriteMany], resources: {requests: {storage: 2Gi}}}}
- {apiVersion: v1, kind: ResourceQuota, metadata: {name: a}, spec: {hard: {pods: "100"}}}
- {apiVersion: v1, kind: LimitRange, metadata: {name: a}, spec: {limits: [{type: Container, max: {cpu: "2"}}]}}
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: a}
  spec:
    selector: {matchLabels: {app: a}}
    template:
      metadata: {labels: {app: a}}
      spec:
        containers:
        - name: a
          image: a
          envFrom: [{secretRef: {name: a}}]
          env: [{name: A, valueFrom: {configMapKeyRef: {name: a, key: b}}}]
          lifecycle: {preStop: {exec: {command: [sleep, "1"]}}}
    volumeClaimTemplates:
    - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 3Gi}}}}
- {apiVersion: batch/v1, kind: CronJob, metadata: {name: a}, spec: {schedule: "@yearly",
   jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}}}
- {apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: a},
   spec: {maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: a}}}
- {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: a},
   spec: {minAvailable: 50%, selector: {matchLabels: {app: a}}}}
- {apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: a}, spec: {rules: [{host: a.example,
   http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}]}}]}}
- {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: a},
   spec: {podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/24}}], ports: [{port: 80}]}]}}
- {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: a}, provisioner: a.example/b}
- {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: a},
   spec: {config: [{opaque: {driver: a.example, parameters: {size: 1}}}]}}
- {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: a},
   webhooks: [{name: a.b.example, sideEffects: None, admissionReviewVersions: [v1],
               clientConfig: {service: {namespace: default, name: a}},
               rules: [{operations: [CREATE], apiGroups: [a.example], apiVersions: [v1], resources: [things]}]}]}
- {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: a},
   spec: {variables: [{name: a, expression: "1"}], validations: [{expression: "true"}],
          matchConstraints: {resourceRules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}]}}}
