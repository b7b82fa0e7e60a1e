/**
 * The memberships that come from CREATEROLE, which a deploy leaves alone. Pure.
 *
 * PostgreSQL does not record who has created a role. It gives the creator the admin option, with the superuser as the
 * grantor. Each grant that is made with that option names its holder as the grantor, and depends on the option.
 */
import { shownName, type Catalog } from '../../cluster/catalog.js';
import { isClusterRole } from '../../cluster/settings/catalog.js';
import type { Existing, Membership } from './existing.js';

/** Whether a deploy leaves this membership of a declared role as it is. */
export type IsKept = (member: string, membership: Membership) => boolean;

const hasAdmin = ({ options }: Membership) => options.includes('admin');

/** With the admin option on a role that a deploy manages, its creator could set its password and take its rights. */
function isManaged(group: string, { roles }: Catalog): boolean {
  return group === 'app' || group.startsWith('pg_') || isClusterRole(group) || roles.some(({ name }) => name === group);
}

export function keptFromCreators(declared: Catalog, { roles }: Pick<Existing, 'roles'>): IsKept {
  // a role that is removed from the code keeps its attributes, and what it has granted must stay too
  const creators = [...roles.values()].filter(({ name, createRole, superuser }) => {
    const own = declared.roles.find((role) => role.name === name);
    return own === undefined ? createRole && !superuser : own.createRole === true;
  });
  const administered = creators.flatMap(({ memberships }) => memberships.filter(hasAdmin).map(({ group }) => group));
  const created = new Set(administered.filter((group) => !isManaged(group, declared)));
  return (member, membership) =>
    created.has(membership.group) &&
    (membership.grantor !== 'postgres' || (hasAdmin(membership) && creators.some(({ name }) => name === member)));
}

/** PostgreSQL revokes no admin option that has been used, and CASCADE would change roles that are not declared. */
export function passedOn(declared: Catalog, existing: Existing): string[] {
  const names = new Set(declared.roles.map(({ name }) => name));
  const isKept = keptFromCreators(declared, existing);
  const losesAdmin = ({ group, grantor }: Membership) =>
    names.has(grantor) &&
    existing.roles
      .get(grantor)
      ?.memberships.some((own) => own.group === group && hasAdmin(own) && isKept(grantor, own)) !== true;
  return [...existing.roles.values()].flatMap(({ name, memberships }) =>
    memberships
      .filter(losesAdmin)
      // the deploy revokes such a membership first
      .filter((membership) => !names.has(name) || hasAdmin(membership) || isKept(name, membership))
      .map(({ group, grantor }) => {
        const [member, of, by] = [name, group, grantor].map(shownName);
        const keeping = isManaged(group, declared) ? '' : `, or declare ${by} with createRole`;
        return `role ${by} would lose its admin option on ${of}, by which ${member} is a member; revoke that membership, and grant it as the superuser${keeping}`;
      }),
  );
}

/** For sorting revocations: an admin option can go only after the grants that were made with it. */
export function revocationRank(membership: Membership | undefined): number {
  if (membership === undefined || !hasAdmin(membership)) return 0;
  return membership.grantor === 'postgres' ? 2 : 1;
}
