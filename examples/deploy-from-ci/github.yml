# Reviews what a pull request would do to the databases, and deploys what is merged: staging, then production.
# Copy this to .github/workflows/database.yml.
# Every week, it also checks the data of production.
#
# A pull request runs its own version of this file. So only STATE_READ_PASSWORD may be in the secrets of the repository.
# All others belong to the environments "staging" and "production", which admit only the branch main.
# A private repository has environments only with a paid plan. See docs/guide/team.md.
name: Database

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    # on Sundays at 04:17 UTC
    - cron: '17 4 * * 0'
  workflow_dispatch:
    inputs:
      stack:
        description: The only stack of this run
        type: choice
        options: [staging, production]
      allow-dangerous:
        description: Deploy although the review says Dangerous
        type: boolean
        default: false
      unlock:
        description: In place of a deploy, remove the state's lock that has this id
        type: string

# each job says what it needs
permissions: {}

jobs:
  plan:
    # a fork gets no secret, and so cannot read the state
    if: github.event_name == 'pull_request' && github.event.pull_request.head.repo.full_name == github.repository
    runs-on: ubuntu-latest
    concurrency:
      group: database-plan-${{ github.event.pull_request.number }}
    timeout-minutes: 10
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 22
          package-manager-cache: false
      - uses: hashicorp/setup-terraform@v4
        with:
          terraform_version: 1.11.4
          terraform_wrapper: false
      - run: npm ci
      - name: Review
        env:
          TF_HTTP_USERNAME: review
          TF_HTTP_PASSWORD: ${{ secrets.STATE_READ_PASSWORD }}
        # 2 says that something changes, which is what a pull request is for; 3 is dangerous, and 1 is no plan
        run: npx --no-install pgraft-cluster plan --state-only --markdown plan.md || [ $? -eq 2 ]
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: plan
          path: plan.md
          retention-days: 1

  # with the right to write, and so not where the code of the pull request runs
  comment:
    needs: plan
    # also for a plan that is dangerous, or failed
    if: ${{ !cancelled() && needs.plan.result != 'skipped' }}
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions:
      pull-requests: write
    steps:
      - uses: actions/download-artifact@v8
        # without a plan the comment says so, and an earlier "Safe" does not stay
        continue-on-error: true
        with:
          name: plan
      - uses: actions/github-script@v9
        with:
          script: |
            const { existsSync, readFileSync } = require('node:fs');
            // by this the workflow finds its own comment among those of others
            const marker = `<!-- pgraft-workflow: ${context.workflow} -->`;
            const { owner, repo } = context.repo;
            const log = `${context.serverUrl}/${owner}/${repo}/actions/runs/${context.runId}`;
            const failed = `**Error**: there is no plan for the newest commit; see [the log](${log}).`;
            const body = `${marker}\n${existsSync('plan.md') ? readFileSync('plan.md', 'utf8') : failed}`;
            const issue_number = context.issue.number;
            const comments = await github.paginate(github.rest.issues.listComments, { owner, repo, issue_number });
            const earlier = comments.find((one) => one.user?.type === 'Bot' && one.body?.startsWith(marker));
            if (earlier) await github.rest.issues.updateComment({ owner, repo, comment_id: earlier.id, body });
            else await github.rest.issues.createComment({ owner, repo, issue_number, body });

  # It restores no cache and downloads no artifact, because a pull request may have written those.
  staging:
    if: github.ref == 'refs/heads/main' && (github.event_name == 'push' || inputs.stack == 'staging' && !inputs.unlock)
    runs-on: ubuntu-latest
    environment: staging
    env:
      STACK: staging
    # one after the other, and none is broken off by a newer one
    concurrency:
      group: database-staging
    timeout-minutes: 120
    permissions:
      contents: read
    steps: &deploy
      - uses: actions/checkout@v7
        with:
          # the head as it is now, also in a re-run
          ref: main
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 22
          package-manager-cache: false
      - uses: hashicorp/setup-terraform@v4
        with:
          terraform_version: 1.11.4
          terraform_wrapper: false
      - run: npm ci
      - &ssh
        name: Admit only the known machines
        env:
          SSH_KEY: ${{ secrets.SSH_KEY }}
          SSH_KNOWN_HOSTS: ${{ secrets.SSH_KNOWN_HOSTS }}
        run: |
          install -d -m 700 "$HOME/.ssh"
          (umask 077 && printf '%s\n' "$SSH_KEY" >"$HOME/.ssh/deploy_key")
          printf '%s\n' "$SSH_KNOWN_HOSTS" >"$HOME/.ssh/deploy_hosts"
          cat >"$HOME/.ssh/config" <<END
          IdentityFile "$HOME/.ssh/deploy_key"
          UserKnownHostsFile "$HOME/.ssh/deploy_hosts"
          StrictHostKeyChecking yes
          END
      - name: Deploy
        env:
          TF_HTTP_USERNAME: deploy
          TF_HTTP_PASSWORD: ${{ secrets.STATE_WRITE_PASSWORD }}
          PGRAFT_S3_KEY: ${{ secrets.PGRAFT_S3_KEY }}
          PGRAFT_S3_SECRET: ${{ secrets.PGRAFT_S3_SECRET }}
          # needed only with the setting `heartbeat`
          SHOP_STAGING_HEARTBEAT_URL: ${{ secrets.SHOP_STAGING_HEARTBEAT_URL }}
          SHOP_PRODUCTION_HEARTBEAT_URL: ${{ secrets.SHOP_PRODUCTION_HEARTBEAT_URL }}
          # exists only for the deploy that brings a lost cluster back
          PGRAFT_AGE_KEY: ${{ secrets.PGRAFT_AGE_KEY }}
          ALLOW_DANGEROUS: ${{ inputs.allow-dangerous }}
        # With exec, and without npx, the signal of a cancelled job reaches the command.
        run: |
          # a run is approved, and allowed to be dangerous, for its own commit
          head="$(git rev-parse HEAD)"
          if [ "$head" != "$GITHUB_SHA" ]; then
            echo "::notice::not deployed: main has a newer commit, whose run deploys"
          elif [ "$ALLOW_DANGEROUS" = true ]; then
            exec node_modules/.bin/pgraft-cluster deploy --stack "$STACK" --allow-dangerous
          else
            exec node_modules/.bin/pgraft-cluster deploy --stack "$STACK"
          fi

  production:
    needs: staging
    # after staging, or alone in a run by hand
    if: >-
      !cancelled() && github.ref == 'refs/heads/main' &&
      (github.event_name == 'push' && needs.staging.result == 'success' || inputs.stack == 'production' && !inputs.unlock)
    runs-on: ubuntu-latest
    environment: production
    env:
      STACK: production
    concurrency:
      group: database-production
    timeout-minutes: 120
    permissions:
      contents: read
    steps: *deploy

  # Removes the lock that a killed deploy has left on the state. It waits for this workflow's deploys, but not for a colleague's.
  unlock:
    if: github.ref == 'refs/heads/main' && inputs.unlock
    runs-on: ubuntu-latest
    environment: ${{ inputs.stack }}
    env:
      STACK: ${{ inputs.stack }}
    concurrency:
      group: database-${{ inputs.stack }}
    timeout-minutes: 10
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 22
          package-manager-cache: false
      - uses: hashicorp/setup-terraform@v4
        with:
          terraform_version: 1.11.4
          terraform_wrapper: false
      - run: npm ci
      - name: Unlock
        env:
          TF_HTTP_USERNAME: deploy
          TF_HTTP_PASSWORD: ${{ secrets.STATE_WRITE_PASSWORD }}
          LOCK_ID: ${{ inputs.unlock }}
        run: |
          # only to prepare the stack's directory, whatever the verdict
          npx --no-install pgraft-cluster plan --state-only --stack "$STACK" || true
          terraform -chdir="cdktf.out/stacks/$STACK" force-unlock -force "$LOCK_ID"

  # It is in no concurrency group of the deploys, because an urgent deploy must not wait for hours.
  weekly:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    environment: production
    env:
      PGRAFT_PREFIX: 'shop-production'
    strategy:
      # one after the other, and each also if the other has failed
      max-parallel: 1
      fail-fast: false
      matrix:
        check: [verify, backup --rehearse]
    timeout-minutes: 360
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 22
          package-manager-cache: false
      - run: npm ci
      - *ssh
      - run: exec node_modules/.bin/pgraft-cluster ${{ matrix.check }}
