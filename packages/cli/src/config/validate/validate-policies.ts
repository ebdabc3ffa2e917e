import { LockstepError } from '@lockstep/contract/errors';
import { compilePolicy } from '@lockstep/policy/compile';
import { getFullPath } from '../cluster-file/plan.ts';
import type { DeclaredResource } from '../cluster-file/declared-resource.ts';
import type { Findings } from './validate-resources.ts';

/** Checks declared resources as far as the CLI package can, which has neither the engines nor a node's settings. */
export function validatePoliciesOnly(declared: readonly DeclaredResource[]): Findings {
  const problems = declared.flatMap((resource) => {
    const { policy } = resource.data;
    try {
      if (resource.kind === 'policy' && typeof policy === 'string') compilePolicy(policy);
      return [];
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      return [`${resource.place}: ${getFullPath(resource)}: ${error.message}`];
    }
  });
  const unchecked = [
    'the fields of mounts and objects, and the section cluster: run this command from the server archive to check them',
    ...declared.flatMap(({ unresolved }) => [...(unresolved?.values() ?? [])].map(({ message }) => message)),
  ];
  return {
    problems,
    unchecked,
    summary: 'The syntax and the policies are valid. The CLI package checks nothing else.',
  };
}
