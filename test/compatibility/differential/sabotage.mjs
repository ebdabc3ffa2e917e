// Reverts the fix that the module URL's query names. Without a query it reverts all, which checks that every patch still applies.
import { patchSources } from '../../support/patch-sources.ts';
import { revertedFixes } from './reverted-fixes.ts';

const selected = new URL(import.meta.url).search.slice(1);
patchSources(
  revertedFixes.filter(({ name }) => selected === '' || name === selected).flatMap(({ patches }) => patches),
);
