"""Uses the socket in SPIFFE_ENDPOINT_SOCKET with py-spiffe, and prints the ID of each SVID that it has verified."""

from spiffe import JwtSvid, WorkloadApiClient, X509Source

with X509Source() as source, WorkloadApiClient() as client:
    svid = source.svid
    domain = svid.spiffe_id.trust_domain
    (root,) = source.get_bundle_for_trust_domain(domain).x509_authorities
    svid.leaf.verify_directly_issued_by(root)
    token = client.fetch_jwt_svid({"a"}).token
    bundle = client.fetch_jwt_bundles().get_bundle_for_trust_domain(domain)
    verified = JwtSvid.parse_and_validate(token, bundle, {"a"})
    print(svid.spiffe_id, verified.spiffe_id, client.validate_jwt_svid(token, "a").spiffe_id)
