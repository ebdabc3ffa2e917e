import { Secret } from '@lockstep/contract/secret';
import type { z } from 'zod';
import {
  areUnique,
  createDurationSchema,
  createFileContentSchema,
  createListSchema,
  createPatternSchema,
  createConfigSectionSchema,
} from '../../../../config-reader.ts';
import { replaceAfterMsMin } from '../limits.ts';
import { type AutoJoinConfig, deriveAutoJoinKeys } from './protocol.ts';

/** Maximum number of nodes in the auto-join list. Covers all voters and a few learners. */
export const autoJoinNodesMax = 15;
/** Minimum length of the auto-join secret: 192 bits in base64. */
const autoJoinSecretLengthMin = 32;

/** Returns the schema of the `auto_join` setting. Paths are relative to the configuration file `file`. */
export function createAutoJoinSchema(file: string): z.ZodType<AutoJoinConfig> {
  return createConfigSectionSchema({
    nodes: createListSchema(createPatternSchema(/^https?:\/\/[^\s/]+:\d{1,5}$/, 'a URL such as https://node-1:8200'))
      .max(autoJoinNodesMax, `must be at most ${autoJoinNodesMax}`)
      .refine(areUnique, 'must be different')
      .describe('Advertised HTTP URLs of all nodes, including this one.'),
    secret_file: createFileContentSchema(file)
      .refine(
        (secret) => secret.trim().length >= autoJoinSecretLengthMin,
        `must hold at least ${autoJoinSecretLengthMin} characters: openssl rand -base64 32`,
      )
      .describe(`File with the secret that all nodes share, at least ${autoJoinSecretLengthMin} characters long.`),
    replace_after: createDurationSchema(
      replaceAfterMsMin,
      `must be a duration of at least ${replaceAfterMsMin / 1000}s, such as 5m`,
    )
      .optional()
      .describe(
        `Let a node that lost its disk replace its old member after this much silence, at least ${replaceAfterMsMin / 1000}s. Default: never.`,
      ),
  }).transform(({ nodes, secret_file, replace_after }) => ({
    nodes,
    replaceAfterMs: replace_after,
    keys: deriveAutoJoinKeys(Secret.fromText(secret_file.trim())),
  }));
}
