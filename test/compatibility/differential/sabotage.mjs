// Reverts a security fix by patching the server's source at load time. Select the fix by importing `sabotage.mjs?NAME`.
// Without a name, all fixes are reverted, which checks that every patch still applies.
import { patchSources } from '../../support/patch-sources.ts';
import { revertedReadBackFixes } from '../read-back/reverted-fixes.ts';
import { revertedRouteFixes } from '../route-probes/reverted-fixes.ts';
import { reintroducedBugPatches } from './reverted-fixes.ts';

const selected = new URL(import.meta.url).search.slice(1);
patchSources(
  [...reintroducedBugPatches, ...revertedRouteFixes, ...revertedReadBackFixes]
    .filter(({ name }) => selected === '' || name === selected)
    .flatMap(({ patches }) => patches),
);
