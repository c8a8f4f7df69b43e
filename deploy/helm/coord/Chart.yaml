apiVersion: v2
name: coord
description: A coordination service on ZooKeeper's model and protocol
type: application
version: 0.7.0
appVersion: 0.7.0
# The pods' numbers start at 1. StatefulSets support this since Kubernetes 1.31.
kubeVersion: ">=1.31.0-0"
keywords: [zookeeper, coordination, lock, leader-election, raft]
