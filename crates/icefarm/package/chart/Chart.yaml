apiVersion: v2
name: icefarm
description: A world of Ice Age Farmland, with its nodes, gateways, history service and archiver
type: application
version: 0.7.0
appVersion: 0.7.0
# The nodes' pods are numbered from 1, which earlier versions do not offer by default.
kubeVersion: ">=1.27.0-0"
