import type { JsonObject } from '@lockstep/contract/json';
import { expect, test } from 'vitest';
import { suggestPlace } from './suggest-place.ts';

const repository = 'a/b';

test.each<[JsonObject, object, string[]]>([
  [
    { bound_service_account_namespaces: ['a'], bound_service_account_names: ['*'] },
    { kubernetes: 'a/<ACCOUNT>', mount: 'jwt' },
    ['account_names'],
  ],
  [{ bound_subject: 'repo:a/b:environment:live' }, { github: { repository, environment: 'live' } }, []],
  [
    { bound_claims_type: 'glob', bound_claims: { sub: 'repo:a/b:ref:refs/tags/v*' } },
    { github: { repository, tag: 'v*' } },
    [],
  ],
  [{ bound_claims: { repository, ref: 'refs/heads/*' } }, { github: { repository, branch: '<BRANCH>' } }, ['ref=']],
  [
    { bound_claims: { project_path: repository, ref: 'v1', ref_type: 'tag', ref_protected: 'true' } },
    { gitlab: { repository, tag: 'v1' } },
    ['ref_protected'],
  ],
  [{ secret_id_bound_cidrs: ['127.0.0.1/32'], token_bound_cidrs: [] }, { hosts: '<GROUP>' }, ['secret_id_bound_cidrs']],
])('converts %j, and names the conditions that it drops', (role, place, dropped) => {
  expect(suggestPlace(role, 'jwt')).toEqual({ place, notes: dropped.map((name) => expect.stringContaining(name)) });
});
