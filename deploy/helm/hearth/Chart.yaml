apiVersion: v2
name: hearth
description: A hearth cluster with TLS, sign-in and encryption at rest
type: application
version: 1.1.0
appVersion: "1.1.0"
