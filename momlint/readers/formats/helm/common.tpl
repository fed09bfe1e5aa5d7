{{/*
momlint's stand-ins for the helpers of Bitnami's library chart `common`, version 2. They print the same names, selectors,
images and API versions. Any helper that is not defined here has an unknown output.
*/}}

{{ define "common.names.name" }}{{ .Values.nameOverride | default .Chart.Name | trunc 63 | trimSuffix "-" }}{{ end }}

{{ define "common.names.chart" -}}
{{ print .Chart.Name "-" .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" }}
{{- end }}

{{ define "common.names.dependency.fullname" -}}
{{ $own := .chartValues.nameOverride | default .chartName -}}
{{ $release := .context.Release.Name -}}
{{ $joined := contains $own $release | ternary $release (print $release "-" $own) -}}
{{ .chartValues.fullnameOverride | default $joined | trunc 63 | trimSuffix "-" }}
{{- end }}

{{ define "common.names.fullname" -}}
{{ include "common.names.dependency.fullname" (dict "chartName" .Chart.Name "chartValues" .Values "context" .) }}
{{- end }}

{{ define "common.names.namespace" -}}
{{ .Values.namespaceOverride | default .Release.Namespace | trunc 63 | trimSuffix "-" }}
{{- end }}

{{ define "common.names.fullname.namespace" -}}
{{ print (include "common.names.fullname" .) "-" (include "common.names.namespace" .) | trunc 63 | trimSuffix "-" }}
{{- end }}

{{ define "common.tplvalues.render" -}}
{{ $text := kindIs "string" .value | ternary .value (toYaml .value) -}}
{{ if not (contains "{{" $text) }}{{ $text -}}
{{ else if .scope }}{{ tpl (print "{{ with $.momlintScope }}" $text "{{ end }}") (merge (dict "momlintScope" .scope) .context) -}}
{{ else }}{{ tpl $text .context }}{{ end }}
{{- end }}

{{ define "common.tplvalues.merge" -}}
{{ $all := dict -}}
{{ range .values -}}
{{ $all = merge $all (fromYaml (include "common.tplvalues.render" (dict "value" . "context" $.context "scope" $.scope))) -}}
{{ end -}}
{{ toYaml $all }}
{{- end }}

{{ define "common.tplvalues.merge-overwrite" -}}
{{ $all := dict -}}
{{ range .values -}}
{{ $all = mergeOverwrite $all (fromYaml (include "common.tplvalues.render" (dict "value" . "context" $.context "scope" $.scope))) -}}
{{ end -}}
{{ toYaml $all }}
{{- end }}

{{/* Both label helpers take the top context, or a mapping with `context` and `customLabels`. */}}
{{ define "common.labels.matchLabels" -}}
{{ $top := .context | default . -}}
{{ $custom := fromYaml (include "common.tplvalues.render" (dict "value" (.customLabels | default dict) "context" $top)) -}}
{{ $own := dict "app.kubernetes.io/name" (include "common.names.name" $top) "app.kubernetes.io/instance" $top.Release.Name -}}
{{ toYaml (merge (pick $custom "app.kubernetes.io/name" "app.kubernetes.io/instance") $own) }}
{{- end }}

{{ define "common.labels.standard" -}}
{{ $top := .context | default . -}}
{{ $custom := fromYaml (include "common.tplvalues.render" (dict "value" (.customLabels | default dict) "context" $top)) -}}
{{ $own := dict "helm.sh/chart" (include "common.names.chart" $top) "app.kubernetes.io/managed-by" $top.Release.Service -}}
{{ with $top.Chart.AppVersion }}{{ $own = set $own "app.kubernetes.io/version" . }}{{ end -}}
{{ toYaml (merge $custom (fromYaml (include "common.labels.matchLabels" .)) $own) }}
{{- end }}

{{ define "common.images.image" -}}
{{ with (.global).imageRegistry | default .imageRoot.registry }}{{ . }}/{{ end }}{{ .imageRoot.repository -}}
{{ with .imageRoot.digest }}@{{ . }}{{ else }}:{{ .imageRoot.tag | default (.chart).AppVersion }}{{ end }}
{{- end }}

{{/* No check reads the credentials for a registry, and these warnings and validations print no object. */}}
{{ define "common.images.pullSecrets" }}{{ end }}
{{ define "common.images.renderPullSecrets" }}{{ end }}
{{ define "common.warnings.rollingTag" }}{{ end }}
{{ define "common.warnings.resources" }}{{ end }}
{{ define "common.warnings.modifiedImages" }}{{ end }}
{{ define "common.errors.insecureImages" }}{{ end }}

{{ define "common.capabilities.kubeVersion" -}}
{{ (.Values.global).kubeVersion | default .Values.kubeVersion | default .Capabilities.KubeVersion.Version }}
{{- end }}

{{ define "common.capabilities.deployment.apiVersion" }}apps/v1{{ end }}
{{ define "common.capabilities.statefulset.apiVersion" }}apps/v1{{ end }}
{{ define "common.capabilities.daemonset.apiVersion" }}apps/v1{{ end }}
{{ define "common.capabilities.job.apiVersion" }}batch/v1{{ end }}
{{ define "common.capabilities.cronjob.apiVersion" }}batch/v1{{ end }}
{{ define "common.capabilities.policy.apiVersion" }}policy/v1{{ end }}
{{ define "common.capabilities.hpa.apiVersion" }}autoscaling/v2{{ end }}
{{ define "common.capabilities.vpa.apiVersion" }}autoscaling.k8s.io/v1{{ end }}
{{ define "common.capabilities.ingress.apiVersion" }}networking.k8s.io/v1{{ end }}
{{ define "common.capabilities.networkPolicy.apiVersion" }}networking.k8s.io/v1{{ end }}
{{ define "common.capabilities.rbac.apiVersion" }}rbac.authorization.k8s.io/v1{{ end }}
{{ define "common.capabilities.crd.apiVersion" }}apiextensions.k8s.io/v1{{ end }}
