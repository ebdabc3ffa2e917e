import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldValues, integerField, textField } from '@lockstep/contract/fields';
import { parseStoredTokenSettings, tokenSettingFields, updateTokenSettings } from '@lockstep/contract/token-settings';
import {
  formatTokenSettingsWithLegacyNames,
  legacyTokenFields,
  listLegacyFieldNamesInUse,
  resolveLegacyFields,
} from '../roles/legacy-token-fields.ts';
import { tokenFormFields } from '../roles/token-form-fields.ts';
import { type GithubConfig, githubConfigCodec, type GithubFact } from './facts.generated.ts';
import { fetchOrganizationId } from './github-api.ts';
import { configStorageKey } from './keys.ts';
import { nameLengthMax, valueLengthMax } from './limits.ts';
import { replyWithSoleConfig } from '../roles/restore-bindings.ts';

const configFields = {
  organization: textField({ description: 'The organization that users must belong to', max: nameLengthMax }),
  organization_id: integerField({
    description: "The organization's id, which logins are checked against; 0 looks it up on GitHub",
    creationDefault: { isGenerated: true },
  }),
  base_url: textField({
    description: 'URL of the API of GitHub Enterprise, such as https://github.example.com/api/v3/',
    max: valueLengthMax,
  }),
  ...tokenSettingFields,
  ttl: legacyTokenFields.ttl,
  max_ttl: legacyTokenFields.max_ttl,
};

const route = createRouteFactory<GithubFact>();

export const configRoutes: readonly Route<GithubFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'config',
    summary: 'Configure the organization',
    fields: configFields,
    form: { update: 'merge', common: ['organization', 'organization_id', 'base_url', ...tokenFormFields] },
    handle: writeConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config',
    summary: 'Read the configuration',
    fields: {},
    handle: readConfig,
  }),
];

export function findConfig(call: Pick<Call, 'state'>): GithubConfig | undefined {
  const stored = call.state.get(configStorageKey);
  return stored === undefined ? undefined : githubConfigCodec.decode(stored);
}

/**
 * Updates the supplied fields and keeps the rest. As in Vault, a new name alone does not change the organization's id.
 */
async function writeConfig(call: Call, input: FieldValues<typeof configFields>): Promise<Decision<GithubFact>> {
  const before = findConfig(call) ?? githubConfigCodec.initial;
  const organization = input.organization ?? before.organization;
  if (organization === '') throw new LockstepError('invalid-input', 'organization is a required parameter');
  const baseUrl = parseBaseUrl(input.base_url ?? before.baseUrl);
  const tokenSettings = updateTokenSettings(parseStoredTokenSettings(before.tokenSettings), resolveLegacyFields(input));
  const knownId = input.organization_id ?? before.organizationId;
  const organizationId = knownId || (await fetchOrganizationId(call, baseUrl, organization));
  const legacyFieldNames = listLegacyFieldNamesInUse(before.legacyFieldNames, input);
  const isIdKept = input.organization_id === undefined && knownId !== 0;
  const warnings = [`organization_id is still ${knownId}; to admit another organization, set it to its id or to 0`];
  return {
    facts: [{ type: 'configWritten', organization, organizationId, baseUrl, tokenSettings, legacyFieldNames }],
    reply: isIdKept && (organization !== before.organization || baseUrl !== before.baseUrl) ? { warnings } : {},
  };
}

function parseBaseUrl(url: string): string {
  if (url === '') return '';
  if (!/^https?:\/\/[^\s/?#@\\]+(?:\/[^\s?#]*)?$/.test(url) || !URL.canParse(url))
    throw fieldError('base_url', 'must be a URL such as https://host/api/v3/, without credentials or a query');
  return url.endsWith('/') ? url : `${url}/`;
}

function readConfig(call: Call): Decision<GithubFact> {
  const config = findConfig(call);
  if (config === undefined) throw new LockstepError('not-found', '');
  const data = {
    organization: config.organization,
    organization_id: config.organizationId,
    base_url: config.baseUrl,
    ...formatTokenSettingsWithLegacyNames(parseStoredTokenSettings(config.tokenSettings), config.legacyFieldNames),
  };
  return replyWithSoleConfig(call, data);
}
