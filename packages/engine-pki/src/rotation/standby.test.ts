import { test } from 'vitest';
import { getStringField } from '../pki-mount.fixture.ts';
import { dayMs, issueLeaf, read, readRoots, TestNamespace } from './rotation.fixture.ts';

test('a root and an intermediate CA issue certificates and CRLs for ten root lifetimes without the standby', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot(54);
  const child = await space.mountChild('child', 'root', 18);
  space.isStandbyAway = true;
  for (let day = 3; day <= 540; day += 3) {
    const roots = await readRoots(root);
    await space.pass(3 * dayMs);
    for (const mount of [root, child]) {
      const leaf = await issueLeaf(mount);
      if (day % 60 === 0) space.verify(leaf, roots, getStringField(await read(mount, 'issuer/default/crl'), 'crl'));
    }
  }
});
