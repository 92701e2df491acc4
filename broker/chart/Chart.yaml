apiVersion: v2
name: highwater
description: A distributed commit log that speaks the Kafka protocol
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.25.0-0"
keywords: [kafka, streaming, queue]
annotations:
  artifacthub.io/license: Apache-2.0
