// The features that the changelog marks as needing a finished upgrade.
import assert from 'node:assert/strict';
import type { JsonFields, TestClient } from '../../support/test-client.ts';

const place = { github: { repository: 'acme/shop', branch: 'main', events: ['push'] } };

const requests: readonly (readonly [path: string, body: JsonFields])[] = [
  ['auth/people/users/ann', { password: 'correct-horse', invited: false }],
  ['sys/service-owners/builders', { runs_on: [place] }],
];

/** Creates what the features need. The previous release accepts these requests. */
export async function prepareNewFeatures(root: TestClient): Promise<void> {
  await root.write('sys/auth/people', { type: 'userpass' });
  await root.write('identity/group', { name: 'builders' });
}

/** Throws unless the node refuses each feature, and names the command that enables it. */
export async function requireFeaturesRefused(root: TestClient): Promise<void> {
  for (const [path, body] of requests) {
    const { status, text } = await root.call('POST', path, { body });
    assert(status === 400 && text.includes('run lockstep upgrade finish'), `${path} returns ${status} ${text}`);
  }
}

export async function useNewFeatures(root: TestClient): Promise<void> {
  for (const [path, body] of requests) await root.write(path, body);
  await root.obtainToken('auth/people/login/ann', { password: 'correct-horse' });
}
