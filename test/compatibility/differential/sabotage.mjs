// Patches the server's source at load time to revert the security fix named in this module's URL query. Without a
// query, reverts all fixes, to check that every patch still applies.
import { patchSources } from '../../support/patch-sources.ts';
import { revertedFixes } from './reverted-fixes.ts';

const selected = new URL(import.meta.url).search.slice(1);
patchSources(
  revertedFixes.filter(({ name }) => selected === '' || name === selected).flatMap(({ patches }) => patches),
);
