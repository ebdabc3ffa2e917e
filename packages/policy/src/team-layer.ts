import type { Acl } from './acl-interface.ts';
import { combineNamespaceAcls } from './namespace-acl.ts';
import type { Rule } from './rule.ts';

/**
 * Adds the ACL of a caller's teams to that of her other policies. Each is evaluated by itself. A team's specific rule
 * therefore hides neither a broader grant, such as an administrator's, nor a broader `deny`.
 */
export function addTeamLayer(own: Acl, teams: Acl): Acl {
  const layers = [own, teams].map((acl) => ({ acl, namespacePath: '' }));
  const combined = combineNamespaceAcls(layers, '');
  return {
    ...combined,
    allows: (path, capability, given) =>
      (given.excludesTeams === true ? own : combined).allows(path, capability, given),
    findEffectiveRule: (path) => joinRules(own.findEffectiveRule(path), teams.findEffectiveRule(path)),
    inLowerCase: () => addTeamLayer(own.inLowerCase(), teams.inLowerCase()),
    forIdentity: (identity) => addTeamLayer(own.forIdentity(identity), teams.forIdentity(identity)),
  };
}

/** Returns a rule with the capabilities of both. It keeps the constraints of `own` unless the team's rule covers it. */
function joinRules(own: Rule | undefined, team: Rule | undefined): Rule | undefined {
  if (own === undefined || team?.isDeny === true) return team;
  if (team === undefined || own.isDeny) return own;
  if (team.capabilities.isSupersetOf(own.capabilities)) return team;
  return { ...own, capabilities: own.capabilities.union(team.capabilities) };
}
