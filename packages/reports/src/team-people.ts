// The responses of the routes under `sys/teams/TEAM/people`.

/** A person, a pipeline or an external group, with its direct memberships in a team. */
export type TeamPerson = {
  readonly kind: 'person' | 'group' | 'invitation';
  readonly name: string;
  /** The ID of the entity or group. Empty for an invitation. */
  readonly id: string;
  /** `guest` is admitted only to `environments`. */
  readonly role: 'lead' | 'member' | 'guest';
  /** The protected environments to which it was admitted. */
  readonly environments: readonly string[];
};

export type TeamPeople = { readonly people: readonly TeamPerson[] };

export type TeamMembership = Pick<TeamPerson, 'role' | 'environments'>;

/**
 * The membership includes the roles that she had before. If `state` is `invited`, the response also has the fields of
 * `sys/users/NAME/invite`.
 */
export type AddedPerson = TeamMembership & { readonly name: string; readonly state: 'added' | 'unchanged' | 'invited' };

/** Returns the words that complete "she is …", such as `a member of shop`. */
export function formatMembership({ role, environments }: TeamMembership, team: string): string {
  const admission = `admitted to ${environments.join(', ')}`;
  if (role === 'guest') return `${admission} of ${team}`;
  return role === 'lead' || environments.length === 0 ? `a ${role} of ${team}` : `a member of ${team}, ${admission}`;
}

export type RemovedPerson = {
  readonly name: string;
  /** The entity or external group whose exposures `people/exposures` lists. Empty for an invitation. */
  readonly id: string;
  /** The environments for that list. Empty stands for the whole team. */
  readonly environments: readonly string[];
  /** The names of the groups that it has left. */
  readonly groups: readonly string[];
  readonly ended_requests: number;
  readonly revoked_leases: number;
  /** `people/exposures` names them. */
  readonly revoked_certificates: number;
  /** True if the search stopped at a limit. The leader revokes any further certificates. */
  readonly may_have_more_certificates: boolean;
  /** The names in the invitations that have ended: her own, or those that she wrote. */
  readonly ended_invitations: readonly string[];
  readonly is_login_deleted: boolean;
};

export type TeamExposure = {
  /** The first four kinds are to replace, and the others to review. */
  readonly kind: 'secret' | 'copy' | 'static-account' | 'certificate' | 'host' | 'service' | 'person';
  /** A path as `lockstep kv` takes it, with `#FIELD` for a copy. For a host, service or person, its name. */
  readonly name: string;
  /** A phrase that explains the item, or empty. */
  readonly detail: string;
};

export type TeamExposures = {
  readonly replace: readonly TeamExposure[];
  readonly review: readonly TeamExposure[];
  /** A sentence for each reason why the lists may be incomplete. */
  readonly gaps: readonly string[];
};
