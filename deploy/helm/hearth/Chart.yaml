apiVersion: v2
name: hearth
description: A hearth cluster with TLS, sign-in and encryption at rest
type: application
version: 2.0.0
appVersion: "2.0.0"
