evictionHard: {nodefs.available: 12.5%, imagefs.available: 20Gi}
evictionSoft: {nodefs.available: 500M, imagefs.available: "1e9"}
