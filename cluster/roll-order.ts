/** The rules of a rolling update, shared by the hooks and the plan review. Pure. */

export interface RollRules {
  /** The leader's id; undefined if there is none or it is unknown. */
  readonly primary: number | undefined;
  /** A limit of standbys is lowered: see limitChanges(). */
  readonly primaryFirst: boolean;
}

/** Split `servers` into three groups that are replaced in order. Servers that serve no clients go first. */
export function rollOrder<T extends { readonly id: number }>(
  servers: readonly T[],
  serves: (server: T) => boolean,
  { primary, primaryFirst }: RollRules,
): readonly [idle: readonly T[], first: readonly T[], last: readonly T[]] {
  const idle = servers.filter((server) => !serves(server));
  const leading = servers.filter((server) => serves(server) && server.id === primary);
  const following = servers.filter((server) => serves(server) && server.id !== primary);
  return primaryFirst ? [idle, leading, following] : [idle, following, leading];
}

/**
 * Whether a new Raft address would cut a member off. Its peers take the address from the Raft log, which replacing a
 * container does not change.
 *
 * @param deployed its address or port as deployed; empty when it is not known
 */
export function isOutOfReach(deployed: string, declared: string): boolean {
  return deployed !== '' && declared !== deployed;
}
