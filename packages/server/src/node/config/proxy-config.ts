import { requireCidr } from '@lockstep/contract/cidr';
import { LockstepError } from '@lockstep/contract/errors';
import { z } from 'zod';
import {
  booleanSchema,
  createPatternSchema,
  rejectConfigValue,
  withConfigErrorsAsZodIssues,
} from '../../config-reader.ts';
import type { ProxyConfig } from '../../listeners/connection-tracker.ts';
import { certificateDecoders, type ForwardedForConfig } from '../../listeners/proxy/forwarded-headers.ts';
import type { ProxyProtocolConfig } from '../../listeners/proxy/proxy-protocol.ts';

/** The validated listener settings for load balancers. Their names are Vault's. */
interface ProxySettings {
  readonly proxy_protocol_behavior?: ProxyProtocolConfig['behavior'] | undefined;
  readonly proxy_protocol_authorized_addrs?: readonly string[] | undefined;
  readonly x_forwarded_for_authorized_addrs?: readonly string[] | undefined;
  readonly x_forwarded_for_hop_skips?: number | undefined;
  readonly x_forwarded_for_reject_not_authorized?: boolean | undefined;
  readonly x_forwarded_for_reject_not_present?: boolean | undefined;
  readonly x_forwarded_for_client_cert_header?: string | undefined;
  readonly x_forwarded_for_client_cert_header_decoders?: ForwardedForConfig['certificateDecoders'] | undefined;
}

const listSchema = z
  .union([z.string(), z.array(z.string()).min(1, 'must not be empty')], 'must be a list or a comma-separated string')
  .transform((given) => (typeof given === 'string' ? given.split(',') : given).map((item) => item.trim()));
const cidrsSchema = listSchema.transform(withConfigErrorsAsZodIssues((items) => items.map(parseCidr))).optional();

/** Schemas of the load balancer settings of the `http` and `grpc` listeners. */
export const proxySettingSchemas: {
  readonly [Key in keyof ProxySettings]-?: z.ZodOptional<z.ZodType<ProxySettings[Key]>>;
} = {
  proxy_protocol_behavior: z
    .enum(
      ['use_always', 'allow_authorized', 'deny_unauthorized'],
      'must be use_always, allow_authorized or deny_unauthorized',
    )
    .optional()
    .describe('Accept PROXY protocol headers, versions 1 and 2. `use_always` trusts every source.'),
  proxy_protocol_authorized_addrs: cidrsSchema.describe('Addresses or CIDR blocks whose PROXY headers are trusted.'),
  x_forwarded_for_authorized_addrs: cidrsSchema.describe(
    'Addresses or CIDR blocks whose `X-Forwarded-For` headers are trusted.',
  ),
  x_forwarded_for_hop_skips: z
    .int('must be a whole number, at least 0')
    .min(0)
    .optional()
    .describe('Number of addresses to skip at the end of `X-Forwarded-For`. Default: 0.'),
  x_forwarded_for_reject_not_authorized: booleanSchema
    .optional()
    .describe('Reject `X-Forwarded-For` from other addresses, instead of ignoring it. Default: false.'),
  x_forwarded_for_reject_not_present: booleanSchema
    .optional()
    .describe('Reject requests without `X-Forwarded-For`, including those of joining nodes. Default: false.'),
  x_forwarded_for_client_cert_header: createPatternSchema(/^[\w.-]+$/, 'a header name')
    .optional()
    .describe("Header in which a trusted proxy forwards the client's certificate."),
  x_forwarded_for_client_cert_header_decoders: listSchema
    .pipe(z.array(z.enum(certificateDecoders, `must be ${certificateDecoders.join(', ')}`)))
    .optional()
    .describe('Steps that convert the header to DER: `URL`, `BASE64`, `DER` (from PEM), `RFC9440`. Default: `BASE64`.'),
};

/** Combines a listener's load balancer settings, and rejects those that would have no effect. */
export function toProxyConfig(given: ProxySettings): ProxyConfig {
  return { protocol: toProxyProtocolConfig(given), forwardedFor: toForwardedForConfig(given) };
}

function toProxyProtocolConfig(given: ProxySettings): ProxyProtocolConfig | undefined {
  const { proxy_protocol_behavior: behavior, proxy_protocol_authorized_addrs: cidrs } = given;
  const needsCidrs = behavior !== undefined && behavior !== 'use_always';
  if (needsCidrs !== (cidrs !== undefined))
    rejectConfigValue(
      ['proxy_protocol_authorized_addrs'],
      needsCidrs
        ? `is required for ${behavior}`
        : 'requires proxy_protocol_behavior allow_authorized or deny_unauthorized',
    );
  return behavior === undefined ? undefined : { behavior, authorizedCidrs: cidrs ?? [] };
}

function toForwardedForConfig(given: ProxySettings): ForwardedForConfig | undefined {
  const {
    x_forwarded_for_authorized_addrs: authorizedCidrs,
    x_forwarded_for_client_cert_header: header,
    x_forwarded_for_client_cert_header_decoders: decoders,
  } = given;
  if (authorizedCidrs === undefined) {
    const key = Object.keys(given).find((name) => name.startsWith('x_forwarded_for_'));
    return key === undefined ? undefined : rejectConfigValue([key], 'requires x_forwarded_for_authorized_addrs');
  }
  if (decoders !== undefined && header === undefined)
    rejectConfigValue(['x_forwarded_for_client_cert_header_decoders'], 'requires x_forwarded_for_client_cert_header');
  return {
    authorizedCidrs,
    hopSkips: given.x_forwarded_for_hop_skips ?? 0,
    rejectsUnauthorized: given.x_forwarded_for_reject_not_authorized ?? false,
    rejectsMissing: given.x_forwarded_for_reject_not_present ?? false,
    certificateHeader: header?.toLowerCase(),
    certificateDecoders: decoders ?? ['BASE64'],
  };
}

function parseCidr(text: string, index: number): string {
  try {
    return requireCidr('address', text);
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    return rejectConfigValue([index], 'must be an IP address or a CIDR block');
  }
}
