# Reviews what a merge request would do to the database, and deploys what is merged. Copy this to .gitlab-ci.yml.
#
# Only for a private project, with a runner that is locked to it and no pipelines for merge requests from forks. A merge
# request runs its own version of this file, on the machine that has the database and its secrets.

default:
  # a runner with the shell executor, on a machine whose Docker runs the cluster
  tags: [database]
  before_script:
    - npm ci

variables:
  # see main.ts
  PGRAFT_HOME: /srv/databases

plan:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  timeout: 10 minutes
  script:
    - npx cdktf synth
    - cd cdktf.out/stacks/shop
    - terraform init -input=false
    - terraform plan -input=false -lock=false -out=tfplan
    - terraform show -json tfplan > plan.json
    - cd "$CI_PROJECT_DIR"
    # 2 says that something changes, which is what a merge request is for; 3 is dangerous, and 1 is no plan
    - npx pgraft-cluster plan --from cdktf.out/stacks/shop/plan.json --markdown plan.md || [ $? -eq 2 ]
  artifacts:
    when: always
    # a link in the merge request
    expose_as: Plan of the database
    paths: [plan.md]
    expire_in: 1 week

deploy:
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  # one after the other, and none is broken off by a newer one
  resource_group: database
  interruptible: false
  timeout: 1 hour
  script:
    # waiting jobs start in any order, and an older commit would undo a newer one
    - head="$(git ls-remote --exit-code "$CI_REPOSITORY_URL" "refs/heads/$CI_COMMIT_BRANCH")"
    - |
      if [ "${head%%[[:space:]]*}" != "$CI_COMMIT_SHA" ]; then
        echo "not deployed: $CI_COMMIT_BRANCH has a newer commit, whose pipeline deploys"
        exit 0
      fi
    - npx cdktf deploy --auto-approve
