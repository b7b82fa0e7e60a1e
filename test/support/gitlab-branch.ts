/** What GitLab or GitHub tells a job of its commit. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

/** Makes a commit in a repository below `directory`. @returns the variables of a pipeline for that commit */
export function branchAtHead(directory: string): Record<string, string> {
  const repository = join(directory, 'origin');
  const git = (...args: string[]) => execFileSync('git', args, { encoding: 'utf8', stdio: 'pipe' }).trim();
  git('init', '--initial-branch', 'main', repository);
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.org', '-c', 'commit.gpgsign=false'];
  git('-C', repository, ...author, 'commit', '--allow-empty', '--message', 'change');
  const sha = git('-C', repository, 'rev-parse', 'HEAD');
  return { CI_REPOSITORY_URL: repository, CI_COMMIT_BRANCH: 'main', CI_COMMIT_SHA: sha, GITHUB_SHA: sha };
}
