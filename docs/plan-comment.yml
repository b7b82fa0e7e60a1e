# Keeps one comment per pull request that says what merging and deploying it would do to the cluster.
# Copy this to .github/workflows/plan-comment.yml; docs/reference/plan.md explains it.
#
# Only for a private repository in which workflows of forks are turned off (Settings, Actions, General). A pull request
# runs its own version of this file, on the machine that has the database and its secrets.
name: Plan

on:
  pull_request:

# a newer push makes the plan of the older one pointless; two plans at once would be in each other's way
concurrency:
  group: plan-${{ github.event.pull_request.number }}
  cancel-in-progress: true

# each job says what it needs
permissions: {}

jobs:
  plan:
    # skips forks, but is no protection against them: see above
    if: github.event.pull_request.head.repo.full_name == github.repository
    # the machine whose Docker runs the cluster
    runs-on: [self-hosted, pgraft]
    timeout-minutes: 10
    permissions:
      contents: read
    env:
      # the checkout that deploys the cluster, with its Terraform states; a variable of the repository
      DEPLOYED: ${{ vars.PGRAFT_CHECKOUT }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 20
          package-manager-cache: false
      - run: npm ci
      - name: Copy what is known of the deployed cluster
        run: |
          if [ ! -d "$DEPLOYED/.pgraft" ]; then
            echo "no .pgraft in '$DEPLOYED': set the variable PGRAFT_CHECKOUT to the checkout that deploys" >&2
            exit 1
          fi
          rm -rf .pgraft .env
          cp -a "$DEPLOYED/.pgraft" .pgraft
          if [ -e "$DEPLOYED/.env" ]; then cp "$DEPLOYED/.env" .env; fi
      - name: Plan
        id: plan
        run: |
          status=0
          npm run -s plan -- --markdown plan.md || status=$?
          echo "status=$status" >> "$GITHUB_OUTPUT"
      - name: Forget the copy, which has secrets
        if: always()
        run: rm -rf .pgraft .env
      - uses: actions/upload-artifact@v7
        with:
          name: plan
          path: plan.md
          retention-days: 1
      - name: Let nobody merge a dangerous plan, or none, by accident
        if: steps.plan.outputs.status != '0' && steps.plan.outputs.status != '2'
        env:
          STATUS: ${{ steps.plan.outputs.status }}
        run: |
          echo "npm run plan ended with status $STATUS: 3 is dangerous, 1 is no plan; see the comment" >&2
          exit 1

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
