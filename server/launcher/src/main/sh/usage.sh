# shellcheck shell=sh
# The part of the launcher that prints its help.

usage() {
  echo "Plinth, a drop-in replacement for etcd.

Usage:
  plinth <command> [arguments]

Commands:
  server    run a member; takes etcd's flags, ETCD_ variables and config file;
            server gateway: forward TCP connections to the members of a cluster;
            server grpc-proxy: answer clients like a member, from a cache or by asking the members
  ctl       read, write and manage a cluster; takes etcdctl's commands, flags and ETCDCTL_ variables
  cluster   run a cluster of several members on this machine: up N, status, down
  disk      check and measure the storage for a member: check, bench, calls
  bolt      inspect, check, repair, compact and draw database files; takes bbolt's commands and flags
  util      work on the files of a stopped member: snapshots, defragmentation, hashes; takes etcdutl's
            commands and flags
  dump-logs print a member's write-ahead log as text
  dump-db   print the contents of a member's database
  bench     measure servers that speak etcd's protocol; takes the commands and flags of etcd's benchmark
  torture   run clusters on this machine, inject faults, and check what clients saw
  train     run a server under load and ctl's commands for one or two minutes, and record which classes and
            methods they use. Both then start faster, until the next upgrade
  version   print the version, the commit it was built from, and the etcd version it is compatible with

  plinth <command> --help explains the command.

Names: a link to plinth that is named \"etcd\" runs the command server; \"etcdctl\", ctl;
\"etcdutl\", util; \"bbolt\", bolt; \"benchmark\", bench.

Environment:
  JAVA_HOME           the Java to use, 25 or later; without it, PATH and the usual folders are searched,
                      for Java 25 first. A release uses its own Java instead
  PLINTH_SERVER_OPTS  options for the Java virtual machine of \"plinth server\", for example -Xmx2g or an agent.
                      They override Plinth's
  PLINTH_TOOL_OPTS    the same for all other commands
  PLINTH_JAVA_OPTS    options for all commands, like JAVA_TOOL_OPTIONS and JDK_JAVA_OPTIONS. From these, only
                      \"plinth server\" takes agents, JMX, the JVM's logs and the initial size of the heap
  PLINTH_BUILD        \"off\" makes a checkout run what is built, even if its sources have changed since

Files:
  In a checkout, ./plinth builds into target/dist whenever the sources have changed, and then runs
  \"plinth train\" in the background.
  A release includes Java, and class archives that halve the start time. \"plinth train\" creates larger
  archives, which also record the hot methods, and Plinth then uses those."
}
