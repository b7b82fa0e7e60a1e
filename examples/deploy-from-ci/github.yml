# Reviews what a pull request would do to the database, and deploys what is merged. Copy this to .github/workflows/database.yml.
#
# Only for a private repository in which workflows of forks are turned off (Settings, Actions, General). A pull request
# runs its own version of this file, on the machine that has the database and its secrets.
name: Database

on:
  pull_request:
  push:
    branches: [main]

# two deploys at once would be in each other's way
concurrency:
  group: database-${{ github.event.pull_request.number || 'deploy' }}

# each job says what it needs
permissions: {}

env:
  # see main.ts
  PGRAFT_HOME: /srv/databases

jobs:
  plan:
    # skips forks, but is no protection against them: see above
    if: github.event_name == 'pull_request' && github.event.pull_request.head.repo.full_name == github.repository
    # a machine whose Docker runs the cluster
    runs-on: [self-hosted, database]
    timeout-minutes: 10
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: npm ci
      - run: npx cdktf synth
      - name: Plan
        working-directory: cdktf.out/stacks/shop
        run: |
          terraform init -input=false
          terraform plan -input=false -lock=false -out=tfplan
          terraform show -json tfplan > plan.json
      - name: Review
        # 2 says that something changes, which is what a pull request is for; 3 is dangerous, and 1 is no plan
        run: npx pgraft-cluster plan --from cdktf.out/stacks/shop/plan.json --markdown plan.md || [ $? -eq 2 ]
      - uses: actions/upload-artifact@v4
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
      - uses: actions/download-artifact@v4
        # without a plan the comment says so, and an earlier "Safe" does not stay
        continue-on-error: true
        with:
          name: plan
      - uses: actions/github-script@v7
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

  deploy:
    if: github.event_name == 'push'
    runs-on: [self-hosted, database]
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: npm ci
      - run: npx cdktf deploy --auto-approve
