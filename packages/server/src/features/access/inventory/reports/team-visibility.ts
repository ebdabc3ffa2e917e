import { readEntity, readGroup, resolveDescendantGroups } from '@lockstep/auth/identity/read-identity';
import type { ObjectReference } from '@lockstep/reports/access-reports';
import { servicePolicyPrefix } from '@lockstep/service/names';
import { teamPolicyPrefix } from '@lockstep/service/team-names';
import { readEnvironmentOfPath } from '../../../../apply/services/team-environments.ts';
import type { Permissions } from '../../../../request/authorize/authenticate.ts';
import type { StateReader } from '../../../../request/runtime-interfaces.ts';
import type { Scope } from '../../../../request/scope.ts';
import {
  findEnvironmentOfName,
  findEnvironmentOfService,
  findTeamOfGroup,
} from '../../../../request/teams/find-team.ts';
import { findMachine } from '../find-machine.ts';

type Reader = Pick<StateReader, 'state'>;

/**
 * Decides which objects of a namespace a client sees because of its teams: their groups, policies and people, and the
 * services and hosts of the environments that it may use. The client's policies still decide which paths it sees.
 */
export class TeamVisibility {
  readonly #runtime: Reader;
  readonly #scope: Scope;
  /** The names of the client's groups that teams derive. An environment's group has the environment's full name. */
  readonly #groups = new Set<string>();
  readonly #teams = new Set<string | undefined>();

  /** @param permissions - The client's, with its temporary access. */
  constructor(runtime: Reader, scope: Scope, permissions: Permissions | undefined) {
    this.#runtime = runtime;
    this.#scope = scope;
    const grant = permissions?.grants.find((one) => one.scope.id === scope.id && one.lacksMfa !== true);
    for (const { name, policies } of grant?.identity?.groups ?? []) {
      // A token that was created with a list of policies has its entity's groups, but not their policies.
      const isEffective = policies.some((policy) => grant?.policies.includes(policy));
      const team = isEffective ? findTeamOfGroup(runtime, scope, name) : undefined;
      if (team === undefined) continue;
      this.#groups.add(name);
      this.#teams.add(team.name);
    }
  }

  shows({ kind, name, path }: Omit<ObjectReference, 'namespace'>): boolean {
    if (this.#teams.size === 0) return false;
    const id = path.slice(path.lastIndexOf('/') + 1);
    if (kind === 'group') return this.#isTeamGroup(name) || this.#isExternalMember(id);
    if (kind === 'entity') return this.#isMember(id) || this.#isMachine(id);
    if (kind !== 'policy') return false;
    if (name.startsWith(teamPolicyPrefix)) return this.#isTeamGroup(name.slice(teamPolicyPrefix.length));
    return name.startsWith(servicePolicyPrefix) && this.#isService(name.slice(servicePolicyPrefix.length));
  }

  hasPath(apiPath: string): boolean {
    return this.#groups.has(
      readEnvironmentOfPath(this.#runtime.state(this.#scope.mounts.service), apiPath)?.group ?? '',
    );
  }

  #isTeamGroup(name: string): boolean {
    return this.#teams.has(findTeamOfGroup(this.#runtime, this.#scope, name)?.name);
  }

  #isMember(id: string): boolean {
    const { groups } = resolveDescendantGroups(this.#runtime.state(this.#scope.mounts.identity), [id]);
    return groups.some(({ name }) => this.#isTeamGroup(name));
  }

  /** Another team's group stays hidden, even if an administrator has made it a member. */
  #isExternalMember(id: string): boolean {
    return readGroup(this.#runtime.state(this.#scope.mounts.identity), id)?.isExternal === true && this.#isMember(id);
  }

  #isService(name: string): boolean {
    return this.#groups.has(findEnvironmentOfService(this.#runtime, this.#scope, name)?.group ?? '');
  }

  #isMachine(entityId: string): boolean {
    const state = this.#runtime.state(this.#scope.mounts.identity);
    const entity = readEntity(state, entityId);
    const machine = entity && findMachine(state, entity);
    if (machine?.kind !== 'host') return machine !== undefined && this.#isService(machine.name);
    return this.#groups.has(findEnvironmentOfName(this.#runtime, this.#scope, machine.group)?.group ?? '');
  }
}
