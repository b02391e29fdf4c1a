/**
 * Limits for each exported service. The exporting cluster omits what exceeds them and reports it in the condition `Valid`.
 * Importing clusters refuse records that exceed them.
 */
export const MAX_ENDPOINTS_PER_SERVICE = 10_000;
/** Maximum endpoints with the same address. Pods that use the host network of one node share its address. */
export const MAX_ENDPOINTS_PER_ADDRESS = 32;
/** Maximum distinct port lists among the endpoints. Each list needs separate EndpointSlices in every importing cluster. */
export const MAX_PORT_LISTS_PER_SERVICE = 64;
/** This limit is part of the protocol: peers refuse records with more ports. */
export const MAX_PORTS_PER_SERVICE = 100;
export const MAX_EXTERNAL_ADDRESSES = 16;
/** Maximum number of exported labels, and of exported annotations. */
export const MAX_EXPORTED_ENTRIES = 32;
/** Size of all keys and values in UTF-8. */
export const MAX_EXPORTED_LABEL_BYTES = 4_096;
export const MAX_EXPORTED_ANNOTATION_BYTES = 8_192;

/** Maximum number of A or AAAA records per name. */
export const MAX_ADDRESSES_PER_NAME = 1_000;
/** Maximum endpoints in an Istio ServiceEntry. Istio allows 4,096, but each change of one endpoint rewrites the whole object. */
export const MAX_ENDPOINTS_PER_ENTRY = 1_000;

/**
 * When a CRD is deleted, its objects stay in effect until this long after the CRD is installed again. GitOps tools need this
 * time to recreate the objects: Argo CD 3 to 4 minutes, Flux usually 10.
 */
export const CRD_REMOVAL_GRACE_MS = 11 * 60_000;

/** Maximum number of addresses that a cluster publishes for the path check. */
export const MAX_CHECK_ADDRESSES = 8;

/** Maximum number of ended imports whose DNS queries are observed. */
export const MAX_WITHDRAWN_IMPORTS = 200;
