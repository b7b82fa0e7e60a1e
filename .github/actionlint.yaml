# The runners of the template for users in docs/.
self-hosted-runner:
  labels: [pgraft]
