# SPDX-License-Identifier: GPL-2.0
apiVersion: v2
name: dst
description: Replicated volumes from the machines' own disks, with DST
version: 1.1.0
appVersion: 1.1.0
kubeVersion: ">=1.30.0-0"
