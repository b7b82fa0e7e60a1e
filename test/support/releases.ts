/** The releases, whose clusters a deploy must take over. They have no tags, so tests name them by commit. */

/** The journey begins with it. */
export const lastRelease = { version: '0.4.0', commit: '242d6835' } as const;

/** The oldest first. */
export const releasedCommits = ['19e392f', '1c339b6', '7b03924', 'f393f428', '22943620', lastRelease.commit];
