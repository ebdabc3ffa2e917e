import type { JSX } from 'preact';
import { type Issuer, listIssuers, listSpiffeIssuers, readCaStatus, type Rotation } from '../api/issuers.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { CopyButton } from '../components/masked-value.tsx';
import { EmptyState, ErrorMessage } from '../components/notices.tsx';
import { QueryResult } from '../components/query-result.tsx';
import { formatLocalTime, useNow } from '../components/time.tsx';
import { buildLink } from '../router.ts';
import { CheckTime } from '../components/check-time.tsx';

const refreshIntervalMs = 30_000;

/** Shows the issuers of a PKI or SPIFFE mount on a common time axis, with the next step of their rotation. */
export function IssuersView({ mount, type }: { readonly mount: string; readonly type: 'pki' | 'spiffe' }): JSX.Element {
  const session = useSession();
  const mayReadRotation = session.permissions.can(`${mount}/rotation`, 'read');
  const [query] = useQuery(
    `issuers ${mount}`,
    async (signal) => ({
      ...(await (type === 'pki' ? listIssuers : listSpiffeIssuers)(session.request, mount, signal)),
      ...(mayReadRotation ? await readCaStatus(session.request, mount, signal) : {}),
    }),
    refreshIntervalMs,
  );
  return (
    <QueryResult query={query} resource="the issuers">
      {({ issuers, omitted, rotation, revokedBy, externalKeyProblem = '' }) => (
        <>
          <ErrorMessage
            text={
              revokedBy === undefined || revokedBy === `${mount}/`
                ? ''
                : `The default issuer is revoked at ${revokedBy}. Peers that check refuse its certificates.`
            }
          />
          <ErrorMessage text={externalKeyProblem} />
          {rotation === undefined ? null : <RotationSummary rotation={rotation} />}
          {issuers.length === 0 ? (
            <EmptyState title="This mount has no issuer">
              {type === 'pki' ? (
                <a href={buildLink('setup', ['ca'], { mount })}>Set up a certificate authority</a>
              ) : (
                <a href={buildLink('engines', [mount, 'config'])}>Set the trust domain</a>
              )}
            </EmptyState>
          ) : (
            <Timeline
              issuers={issuers.map((one) =>
                one.isDefault && revokedBy !== undefined ? { ...one, isRevoked: true } : one,
              )}
              rotation={rotation}
            />
          )}
          {omitted > 0 ? <p class="muted">{omitted.toLocaleString()} more issuers are not shown.</p> : null}
          {mayReadRotation ? null : (
            <p class="muted">You may not see whether this CA rotates, or whether its parent has revoked it.</p>
          )}
          <CheckTime query={query} />
        </>
      )}
    </QueryResult>
  );
}

const stepDescriptions: { readonly [step: string]: string } = {
  prepare: 'The next CA will be prepared on',
  sign: 'The next CA must be signed before',
  activate: 'The next CA will be activated on',
};

function RotationSummary({ rotation }: { readonly rotation: Rotation }): JSX.Element {
  const { nextStep, nextStepMs, delayedBy, problem, csr, failingFederations } = rotation;
  return (
    <>
      <p>
        This CA rotates automatically.{' '}
        {nextStep === '' ? null : `${stepDescriptions[nextStep]} ${formatLocalTime(nextStepMs)}.`}
      </p>
      {delayedBy === '' ? null : <p class="muted">Delayed by {delayedBy}.</p>}
      {csr === '' ? null : (
        <p>
          Certificate signing request <CopyButton text={csr} />
        </p>
      )}
      <ErrorMessage text={problem} />
      {failingFederations.map(({ trustDomain, error, fetchedMs }) => (
        <ErrorMessage
          key={trustDomain}
          text={`The bundle of ${trustDomain} ${Number.isNaN(fetchedMs) ? 'has never been fetched' : `was last fetched on ${formatLocalTime(fetchedMs)}`}: ${error}`}
        />
      ))}
    </>
  );
}

interface TimelineProps {
  readonly issuers: readonly Issuer[];
  readonly rotation: Rotation | undefined;
}

function Timeline({ issuers, rotation }: TimelineProps): JSX.Element {
  const now = useNow(60_000);
  const startMs = Math.min(now, ...issuers.map(({ fromMs }) => fromMs));
  const endMs = Math.max(now, ...issuers.map(({ untilMs }) => untilMs));
  const toPercent = (ms: number): string => `${((100 * ms) / (endMs - startMs)).toFixed(2)}%`;
  const stepMs = rotation?.nextStepMs ?? Number.NaN;
  return (
    <div class="wide-table">
      <table>
        <thead>
          <tr>
            <th>Issuer</th>
            <th>State</th>
            <th>Expires</th>
            <th>Validity (solid line: now{stepMs > now ? '; dashed line: next step' : ''})</th>
          </tr>
        </thead>
        <tbody>
          {issuers.map((issuer) => (
            <tr key={issuer.id}>
              <th scope="row" class="mono" title={issuer.id}>
                {issuer.name || issuer.id.slice(0, 8)} <CopyButton text={issuer.id} />
              </th>
              <td>{describeState(issuer, rotation, now)}</td>
              <td>{formatLocalTime(issuer.untilMs)}</td>
              <td class="timeline" title={`${formatLocalTime(issuer.fromMs)} to ${formatLocalTime(issuer.untilMs)}`}>
                <span aria-hidden="true">
                  <span
                    class={issuer.isDefault ? 'validity default' : 'validity'}
                    style={{
                      left: toPercent(issuer.fromMs - startMs),
                      width: toPercent(issuer.untilMs - issuer.fromMs),
                    }}
                  />
                  <span class="now" style={{ left: toPercent(now - startMs) }} />
                  {stepMs > now ? <span class="next-step" style={{ left: toPercent(stepMs - startMs) }} /> : null}
                </span>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function describeState(
  { id, isDefault, hasKey, isRevoked, untilMs, stage }: Issuer,
  rotation: Rotation | undefined,
  nowMs: number,
): string {
  if (isRevoked) return isDefault ? 'revoked, and still the default' : 'revoked';
  if (rotation?.taintedIds.includes(id) === true) return 'tainted';
  if (untilMs <= nowMs) return 'expired';
  if (stage !== undefined) return stage;
  if (isDefault) return 'default';
  if (rotation?.nextIssuerId === id) return 'next';
  if (rotation?.retiringIds.includes(id) === true) return 'retiring';
  return hasKey ? 'not the default' : 'chain only';
}
