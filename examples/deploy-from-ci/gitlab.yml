# Reviews what a merge request would do to the databases, and deploys what is merged: staging, then production.
# Copy this to .gitlab-ci.yml.
# It also checks the data of production, once you have added a weekly schedule under Build > Pipeline schedules.
#
# A merge request runs its own version of this file. So only STATE_READ_PASSWORD may be unprotected. All other
# variables are protected, and have the scope "staging" or "production". Protect only the default branch.
# See docs/guide/team.md.

stages: [plan, by-hand, staging, production]

default:
  image: node:22-trixie
  before_script:
    - curl -fsSL -o /usr/share/keyrings/hashicorp.asc https://apt.releases.hashicorp.com/gpg
    - echo 'deb [signed-by=/usr/share/keyrings/hashicorp.asc] https://apt.releases.hashicorp.com trixie main' >/etc/apt/sources.list.d/hashicorp.list
    - apt-get update
    - apt-get install -y --no-install-recommends terraform docker-cli docker-buildx
    - npm ci

plan:
  stage: plan
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  timeout: 10 minutes
  variables:
    TF_HTTP_USERNAME: review
    TF_HTTP_PASSWORD: $STATE_READ_PASSWORD
  script:
    # 2 says that something changes, which is what a merge request is for; 3 is dangerous, and 1 is no plan
    - npx --no-install pgraft-cluster plan --state-only --markdown plan.md || [ $? -eq 2 ]
  artifacts:
    when: always
    # a link in the merge request
    expose_as: Plan of the databases
    paths: [plan.md]
    expire_in: 1 week

# A job that extends this sets STACK.
.deploy:
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE != "schedule"
  environment: $STACK
  # a merge request may have written a cache or an artifact
  cache: []
  dependencies: []
  # one after the other, and none is broken off by a newer one
  resource_group: database-$STACK
  interruptible: false
  timeout: 2 hours
  variables:
    TF_HTTP_USERNAME: deploy
    TF_HTTP_PASSWORD: $STATE_WRITE_PASSWORD
  script:
    - &ssh |
      install -d -m 700 "$HOME/.ssh"
      (umask 077 && printf '%s\n' "$SSH_KEY" >"$HOME/.ssh/deploy_key")
      printf '%s\n' "$SSH_KNOWN_HOSTS" >"$HOME/.ssh/deploy_hosts"
      cat >"$HOME/.ssh/config" <<END
      IdentityFile "$HOME/.ssh/deploy_key"
      UserKnownHostsFile "$HOME/.ssh/deploy_hosts"
      StrictHostKeyChecking yes
      END
    # waiting jobs start in any order, and an older commit would undo a newer one
    - head="$(git ls-remote --exit-code "$CI_REPOSITORY_URL" "refs/heads/$CI_COMMIT_BRANCH")"
    # With exec, and without npx, the signal of a cancelled job reaches the command.
    - |
      if [ "${head%%[[:space:]]*}" != "$CI_COMMIT_SHA" ]; then
        echo "not deployed: $CI_COMMIT_BRANCH has a newer commit, whose pipeline deploys"
      elif [ "${CI_JOB_NAME%%:*}" = allow-dangerous ]; then
        exec node_modules/.bin/pgraft-cluster deploy --stack "$STACK" --allow-dangerous
      else
        exec node_modules/.bin/pgraft-cluster deploy --stack "$STACK"
      fi

.manual:
  extends: .deploy
  stage: by-hand
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE != "schedule"
      when: manual
      # the pipeline does not wait for it
      allow_failure: true

staging:
  extends: .deploy
  stage: staging
  variables:
    STACK: staging

production:
  extends: .deploy
  stage: production
  variables:
    STACK: production

# for when staging cannot be deployed
production-alone:
  extends: .manual
  variables:
    STACK: production

# Read the review in the log of the deploy that has stopped.
allow-dangerous:
  extends: .manual
  parallel:
    matrix:
      - STACK: [staging, production]

# Removes the lock that a killed deploy has left on the state. It waits for this project's deploys, but not for a colleague's.
unlock:
  extends: .manual
  parallel:
    matrix:
      - STACK: [staging, production]
  environment:
    name: $STACK
    action: access
  script:
    - ': "${LOCK_ID:?set this CI/CD variable of the project to the id in the error of the deploy}"'
    # only to prepare the stack's directory, whatever the verdict
    - npx --no-install pgraft-cluster plan --state-only --stack "$STACK" || true
    - terraform -chdir="cdktf.out/stacks/$STACK" force-unlock -force "$LOCK_ID"

weekly:
  stage: production
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE == "schedule"
  parallel:
    matrix:
      - CHECK: [verify, backup --rehearse]
  environment:
    name: production
    action: access
  cache: []
  dependencies: []
  # one after the other, but not in the group of the deploys, because an urgent deploy must not wait for hours
  resource_group: database-weekly
  timeout: 6 hours
  variables:
    PGRAFT_PREFIX: 'shop-production'
  script:
    - *ssh
    - exec node_modules/.bin/pgraft-cluster $CHECK
