import { describe, expect, it } from 'vitest';
import { parseFields } from './fields.ts';
import {
  updateTokenSettings,
  defaultTokenSettings,
  parseStoredTokenSettings,
  formatTokenSettings,
  tokenSettingFields,
  type TokenSettings,
} from './token-settings.ts';
import { storedTokenSettingsCodec } from './token-settings.generated.ts';

const parseTermFields = (raw: { readonly [name: string]: unknown }) => parseFields(tokenSettingFields, raw).values;

describe('token settings', () => {
  it('preserves omitted fields', () => {
    const first = updateTokenSettings(
      defaultTokenSettings,
      parseTermFields({ token_ttl: '1h', token_policies: 'web,db' }),
    );
    const second = updateTokenSettings(first, parseTermFields({ token_max_ttl: '2h' }));
    expect(second).toEqual({ ...defaultTokenSettings, policies: ['web', 'db'], ttlSeconds: 3600, maxTtlSeconds: 7200 });
    expect(formatTokenSettings(second)).toMatchObject({ token_ttl: 3600, token_max_ttl: 7200, token_type: 'default' });
  });

  it.each([
    [{ token_ttl: '2h', token_max_ttl: '1h' }, 'token_ttl cannot be greater than token_max_ttl'],
    [{ token_type: 'batch', token_period: '1h' }, "token_type cannot be 'batch' when token_period is set"],
    [{ token_type: 'batch', token_num_uses: 1 }, "token_type cannot be 'batch' when token_num_uses is set"],
    [{ token_bound_cidrs: '10.0.0.0/33' }, 'token_bound_cidrs has "10.0.0.0/33"'],
    [{ token_policies: ['web', 'root'] }, 'token_policies cannot have "root"'],
    [{ token_policies: ' Root ' }, 'token_policies cannot have "root"'],
    [{ token_policies: 'ｒｏｏｔ' }, 'token_policies must be ascii letters'],
    [{ token_type: 'recovery' }, 'token_type must be one of'],
  ])('rejects %j', (raw, message) => {
    expect(() => updateTokenSettings(defaultTokenSettings, parseTermFields(raw))).toThrow(message);
  });

  it('round-trips through the stored form', () => {
    const tokenSettings: TokenSettings = {
      ...defaultTokenSettings,
      policies: ['a'],
      boundCidrs: ['10.0.0.0/8'],
      kind: 'batch',
      numUses: 0,
    };
    expect(
      parseStoredTokenSettings(storedTokenSettingsCodec.decode(storedTokenSettingsCodec.encode(tokenSettings))),
    ).toEqual(tokenSettings);
    expect(parseStoredTokenSettings(undefined)).toEqual(defaultTokenSettings);
  });
});
