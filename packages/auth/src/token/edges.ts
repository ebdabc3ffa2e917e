import type { EngineEdges } from '@lockstep/contract/engine-edges';
import { getStringArrayField } from '@lockstep/contract/json';

export const edges: EngineEdges = {
  administration: ['create', 'create-orphan', 'create/+'].map((path) => ({
    kind: 'can-issue',
    path,
    action: 'create a token with any policy',
    condition: 'a policy that it may choose grants the access',
    needsSudo: true,
    fields: ['policies'],
  })),
  listRoleRequests: (name, role) => {
    const isLimited = ['disallowed_policies', 'disallowed_policies_glob'].some(
      (field) => getStringArrayField(role, field).length > 0,
    );
    const condition = isLimited ? 'the role does not disallow the policy' : undefined;
    return [{ kind: 'can-issue', path: `create/${name}`, action: 'create a token with', condition }];
  },
};
