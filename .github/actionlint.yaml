# The runners of the templates for users, in docs/ and examples/.
self-hosted-runner:
  labels: [pgraft, database]
