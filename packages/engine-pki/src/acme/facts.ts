import type { PkiFact } from '../facts.generated.ts';

export type AcmeFact = Extract<PkiFact, { type: `acme${string}` }>;
